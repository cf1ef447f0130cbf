import { type CommandGroup, formatCommandList } from "./command.ts";
import { cliName } from "./invocation.ts";

// Commands are loaded lazily for fast startup. Loading the embedded broker would more than double the load time of
// `produce`.
const commands: CommandGroup["commands"] = {
  produce: {
    summary: "publish messages from files, standard input or arguments",
    load: () => import("./produce.ts").then((module) => module.produce),
  },
  consume: {
    summary: "stream messages from a topic to standard output",
    load: () => import("./consume.ts").then((module) => module.consume),
  },
  "dead-letters": {
    summary: "list, replay or discard the messages that consumers failed to handle",
    load: () => import("./dead-letters.ts").then((module) => module.deadLetters),
  },
  bench: {
    summary: "measure broker throughput and latency",
    load: () => import("./bench.ts").then((module) => module.bench),
  },
  schema: {
    summary: "manage the schema registry",
    load: () => import("./schema.ts").then((module) => module.schema),
  },
  topics: {
    summary: "list, create and delete topics",
    load: () => import("./admin.ts").then((module) => module.topics),
  },
  subscriptions: {
    summary: "inspect, create, rewind and delete subscriptions",
    load: () => import("./admin.ts").then((module) => module.subscriptions),
  },
  namespaces: {
    summary: "list, create and delete namespaces",
    load: () => import("./admin.ts").then((module) => module.namespaces),
  },
  completion: {
    summary: "generate a shell completion script",
    load: () => import("./completion.ts").then((module) => module.createCompletionCommand(rootCommand)),
  },
  broker: {
    summary: "run the embedded broker",
    load: () => import("./broker.ts").then((module) => module.broker),
  },
  quickstart: {
    summary: "run a short publish and consume demo",
    load: () => import("./quickstart.ts").then((module) => module.quickstart),
  },
};

const help = `${cliName} COMMAND [OPTIONS]

${formatCommandList(commands)}

Run \`${cliName} help COMMAND\` for details on a command.
Run \`${cliName} --version\` to print the version.

Exit codes: 0 success, 1 failure, 2 usage error, 130 interrupted.`;

/** The root command. */
export const rootCommand: CommandGroup = { help, commands };
