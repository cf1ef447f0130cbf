import { expect, test } from "vitest";
import { costlyInputCount } from "../fuzz/costly/index.ts";
import { fuzz } from "../fuzz/fuzz.ts";

test("invalid values of up to 4 MiB do not exhaust a heap of 128 MB", { timeout: 600_000 }, async () => {
  const job = { target: "costly", first: 0, inputs: costlyInputCount, seconds: Number.POSITIVE_INFINITY };
  const result = await fuzz({ ...job, limitMs: 60_000 });
  expect(result).toMatchObject({ inputs: costlyInputCount, accepted: 0 });
});
