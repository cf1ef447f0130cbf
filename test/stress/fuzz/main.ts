// node test/stress/fuzz/main.ts [TARGET...] [--seconds N] [--seed N] [--inputs N]
import process from "node:process";
import { parseArgs } from "node:util";
import { fuzz } from "./fuzz.ts";
import { targets } from "./targets.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: "string", default: "60" },
    seed: { type: "string", default: String(Math.floor(Math.random() * 2 ** 31)) },
    inputs: { type: "string", default: "Infinity" },
  },
});
const limits = {
  first: Number(values.seed),
  inputs: Number(values.inputs),
  seconds: Number(values.seconds),
  limitMs: 5_000,
};

for (const target of positionals.length > 0 ? positionals : [...Object.keys(targets), "costly"]) {
  try {
    const { inputs, accepted, slowestMs } = await fuzz({ target, ...limits });
    console.log(`${target}: ${inputs} inputs from seed ${limits.first}, ${accepted} accepted, slowest ${slowestMs} ms`);
  } catch (error) {
    console.error(error);
    process.exitCode = 1;
  }
}
