// Runs a database for development, with empty tables and nothing to install. PGlite is PostgreSQL in this process.

import { readFileSync } from "node:fs";
import process from "node:process";
import { PGlite } from "@electric-sql/pglite";
import { PGLiteSocketServer } from "@electric-sql/pglite-socket";

const { PORT = 5432 } = process.env;
const db = await PGlite.create();
await db.exec(readFileSync(new URL("tables.sql", import.meta.url), "utf8"));
const server = new PGLiteSocketServer({ db, host: "127.0.0.1", port: Number(PORT), maxConnections: 100 });
await server.start();
console.log(`DATABASE_URL=postgres://postgres@${server.getServerConn()}/postgres`);
