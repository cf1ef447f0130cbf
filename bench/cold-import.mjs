// Imports a module, or nothing, and prints the CPU time of the process in milliseconds: cold-import.mjs [ENTRY].
import process from "node:process";

const [entry] = process.argv.slice(2);
if (entry) {
  await import(entry);
}
const { user, system } = process.cpuUsage();
console.log((user + system) / 1_000);
