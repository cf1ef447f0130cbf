import process from "node:process";
import { printError } from "./output.ts";

function end(error: NodeJS.ErrnoException): void {
  // A reader of our output that goes away (head, say) is no failure.
  if (error.code === "EPIPE") {
    process.exit(0);
  }
  printError(`danube: ${unwritable(error)}`);
  process.exit(1);
}

function unwritable({ message }: Error): string {
  return `the output cannot be written: ${message}`;
}

/** Ends the process where standard output cannot be written: what fails there is told only by an event, which may come late. */
export function watchOutput(): void {
  process.stdout.on("error", end);
  process.stderr.on("error", () => {});
}

/**
 * For commands that have to finish something even then. The function resolves with whether the reader is still there, and rejects when
 * it is, and cannot be given anything.
 */
export function openOutput(): (data: Uint8Array) => Promise<boolean> {
  process.stdout.off("error", end);
  process.stdout.on("error", () => {});
  return (data) =>
    new Promise((resolve, reject) => {
      process.stdout.write(data, (error) => {
        if (error && (error as NodeJS.ErrnoException).code !== "EPIPE") {
          reject(new Error(unwritable(error)));
        } else {
          resolve(!error);
        }
      });
    });
}
