/** Compose projects in the shapes of popular applications, with images that consist of busybox. */

export interface Shape {
  readonly name: string;
  /** By their paths below the directory that has the project's directory, `project`. */
  readonly files: Readonly<Record<string, string>>;
  /** How the user starts it, in the project's directory. */
  readonly up: string;
  /** Where its data is, as `SERVICE:PATH`. The first service has the policy `always`. */
  readonly data: readonly string[];
  readonly running: number;
}

/**
 * Builds `localhost/app:1`, and `localhost/db:1`, which declares a volume. `$1` tells versions apart.
 * With `httpd`, a container answers `GET /cgi-bin/log?PATH=LINE`: it adds the line, if there is
 * one, to the file `log` in that directory, and returns the file.
 */
export const BUILD_IMAGES = String.raw`cd "$(mktemp -d -p /var/lib)"
mkdir -p bin tmp proc etc seeded cgi-bin
cp /bin/busybox bin; for each in sh sleep cat sync httpd; do ln -s busybox bin/$each; done
echo "$1" >version; echo seed >seeded/file; chown -R 472:472 seeded
cat >cgi-bin/log <<'END'
#!/bin/sh -e
IFS==; set -- $QUERY_STRING
[ -z "$2" ] || { echo "$2" >>"$1/log"; sync "$1/log" "$1"; }
printf 'Content-Type: text/plain\r\n\r\n'; cat "$1/log"
END
chmod +x cgi-bin/log
tar -cf ../image.tar .
docker import ../image.tar localhost/app:1
docker import --change 'VOLUME /declared' ../image.tar localhost/db:1`;

/** What each service runs, unless it is a one-shot service. */
export const IDLE = "sleep 9999";
const SERVE = `command: ["sh", "-c", "trap 'exit 0' TERM; ${IDLE} & wait"]`;

/** Makes the rendered file longer than one variable, and `inspect` longer than an operation's output. */
const PADDING = Array.from({ length: 9 }, (_, at) => `P${at}: "\${PADDING}"`).join(", ");

/** An application, its database and a migration; data in volumes of every sort. */
const APPLICATION: Shape = {
  name: "application",
  files: {
    "project/.env": `POLICY=unless-stopped
SECRET='pa$$ "word": #1'
PADDING=${"x".repeat(30_000)}
`,
    "project/uploads/.keep": "",
    "project/compose.yaml": `services:
  web:
    image: localhost/app:1
    restart: \${POLICY}
    ${SERVE}
    depends_on:
      migrate: {condition: service_completed_successfully}
    volumes: ["./uploads:/uploads", "/etc/passwd:/etc/host-passwd:ro"]
  db:
    image: localhost/db:1
    restart: always
    ${SERVE}
    volumes: ["db:/db"]
  migrate:
    image: localhost/app:1
    command: ["sh", "-c", "exit 0"]
volumes:
  db:
`,
    "project/compose.override.yaml": `services:
  web:
    environment: {SECRET: "\${SECRET}", ${PADDING}}
`,
  },
  up: "compose up -d",
  data: ["web:/uploads", "db:/db", "db:/declared"],
  running: 2,
};

/** Directories inside and outside the project, an image that it builds, profiles, and a secret. */
const DIRECTORIES: Shape = {
  name: "directories",
  files: {
    "project/web.env": "SECRET=from a file\n",
    "project/token": "token\n",
    "project/conf/web.conf": "",
    "project/image/Dockerfile": "FROM localhost/app:1\nENV BUILT=1\n",
    "other place/.keep": "",
    "project/docker-compose.yml": `services:
  web:
    build: ./image
    container_name: the-web
    restart: always
    env_file: web.env
    secrets: [token]
    ${SERVE}
    volumes:
      - ./conf/web.conf:/etc/web.conf:ro
      - ./data/web:/web
      - ../other place:/outside
      - /cache
  metrics:
    image: localhost/app:1
    profiles: [metrics]
    restart: on-failure
    ${SERVE}
    volumes:
      - {type: volume, source: metrics, target: /metrics}
volumes:
  metrics: {name: own-name}
secrets:
  token: {file: ./token}
`,
  },
  up: "COMPOSE_PROFILES=metrics compose up -d",
  data: ["web:/web", "web:/outside", "web:/cache", "metrics:/metrics"],
  running: 2,
};

const WORKERS = Array.from({ length: 55 }, (_, at) => `  worker-${at}: *worker\n`);

/** 57 services, most of them from one template, and volumes that an installer has created. */
const LARGE: Shape = {
  name: "large",
  files: {
    "project/docker-compose.yml": `x-worker: &worker
  image: localhost/app:1
  restart: unless-stopped
  ${SERVE}
  depends_on: [db]
  environment: {PADDING: ${"x".repeat(4000)}}
  volumes: ["files:/files"]
services:
  web:
    <<: *worker
    environment: {SECRET: large}
  db:
    image: localhost/db:1
    restart: unless-stopped
    ${SERVE}
    volumes: ["db:/db"]
${WORKERS.join("")}volumes:
  files: {external: true}
  db: {external: true}
`,
  },
  up: "docker volume create files; docker volume create db; compose up -d",
  data: ["web:/files", "db:/db", "db:/declared"],
  running: 57,
};

export const SHAPES: readonly Shape[] = [APPLICATION, DIRECTORIES, LARGE];
