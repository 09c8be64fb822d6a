"""The application, with Debian's drivers. Reads a request of client.ts from each line, and answers each with a line."""
import http.client, json, select, socket, ssl, sys, threading
import psycopg2, pymysql, redis

sessions, output = {}, threading.Lock()


def run_sql(connection, text):
    cursor = connection.cursor()
    cursor.execute(text)
    return cursor.fetchall() if cursor.description else ""


def open_postgresql(host, user="app", password="secret", database="shop", tls=False):
    c = psycopg2.connect(host=host, user=user, password=password, dbname=database, connect_timeout=10,
                         sslmode="require" if tls else "disable", gssencmode="disable")
    c.autocommit = True
    return c.fileno(), lambda text: run_sql(c, text), c.close


def open_mariadb(host, user="app", password="secret", database="shop", tls=False):
    c = pymysql.connect(host=host, user=user, password=password, database=database, connect_timeout=3,
                        autocommit=True, read_timeout=120, ssl=ssl._create_unverified_context() if tls else None)
    return c._sock.fileno(), lambda text: run_sql(c, text), c.close


def open_redis(host, user=None, password=None, database=0):
    c = redis.Connection(host=host, username=user, password=password, db=database, socket_connect_timeout=3,
                         lib_name=None, lib_version=None)
    c.connect()

    def run(text):
        c.send_command(*text.split())
        return c.read_response()
    return c._sock.fileno(), run, c.disconnect


def open_nginx(host, port=80, tls=False, headers={}, show=None):
    c = (http.client.HTTPSConnection(host, port, timeout=3, context=ssl._create_unverified_context()) if tls
         else http.client.HTTPConnection(host, port, timeout=3))
    c.connect()
    c.sock.settimeout(120)

    def run(text):
        c.request(*text.split(" ", 2), headers=headers)
        response = c.getresponse()
        body = response.read()
        if response.status >= 400:
            raise Exception(f"HTTP {response.status}")
        return response.getheader(show) if show else body
    return c.sock.fileno(), run, c.close


def connect(service, address, login, is_passive):
    fd, run, close = globals()["open_" + service](address, **login)
    if not is_passive:
        # The peer's kernel answers these probes, so a slow server is not taken for a dead one.
        with socket.fromfd(fd, socket.AF_INET, socket.SOCK_STREAM) as s:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for name, value in (socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1), (socket.TCP_USER_TIMEOUT, 5000):
                s.setsockopt(socket.IPPROTO_TCP, name, value)
    return fd, run, close


def format_value(value):
    if isinstance(value, (list, tuple)):
        return " ".join(map(format_value, value))
    return value.decode(errors="replace") if isinstance(value, bytes) else str(value)


def serve(id, service, address, login, statements, session=None, isPassive=False, awaitsClose=False):
    connection = sessions.pop(session, None)
    try:
        fd, run, _ = connection = connection or connect(service, address, login, isPassive)
        reply = {"isOk": True, "text": format_value([run(each) for each in statements]).strip()}
        if awaitsClose:
            select.select([fd], [], [])
        elif session:
            sessions[session], connection = connection, None
    except Exception as error:
        reply = {"isOk": False, "text": " ".join(str(error).split())}
    with output:
        print(json.dumps({"id": id, **reply}), flush=True)
    if connection:
        connection[2]()


for line in sys.stdin:
    threading.Thread(target=serve, kwargs=json.loads(line), daemon=True).start()
