/** The data worker alone, which is bundled in a second, unlike the whole program. @module */
import { runDataWorker } from "../../../../mod/host/linux/data/data_worker.ts";

Deno.exit(await runDataWorker(Deno.args));
