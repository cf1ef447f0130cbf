import type { RegisterOptions } from "@danube-messaging/client";
import type { ErrorRow } from "../row.ts";

// Expectations shared by several registry rows.

type Expected = Pick<ErrorRow, "error" | "recovery">;

export const rejected: Expected = { error: { code: "SCHEMA_REJECTED" }, recovery: "none" };
export const missing: Expected = { error: { code: "SCHEMA_NOT_FOUND" }, recovery: "none" };
export const incompatible: Expected = { error: { code: "SCHEMA_INCOMPATIBLE" }, recovery: "none" };
export const transient: Expected = { error: { code: "UNAVAILABLE" }, recovery: "few" };

export const unsupported: Expected = { error: { code: "UNSUPPORTED" }, recovery: "none" };

/** The `onDemand` of a response whose details come from one of the real broker's libraries. */
export const otherDetails = "the details of the message are worded differently";

export const json = (definition: string): RegisterOptions => ({ type: "json_schema", definition });
