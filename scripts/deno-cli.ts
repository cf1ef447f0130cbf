#!/usr/bin/env -S deno run -A --node-modules-dir=none
// Starts the CLI for the tasks in deno.json. They cannot call `deno` themselves: after `npm install`, the task runner
// resolves that name to node_modules/.bin/deno, and parses the executable as JavaScript.
import "../src/cli/main.ts";
