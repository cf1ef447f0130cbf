import { afterEach, expect, test, vi } from "vitest";
import { openOutput } from "../../../src/cli/stdout.ts";

afterEach(() => {
  vi.unstubAllGlobals();
});

test("on Deno, writes all data with the asynchronous API, which may accept only a part", async () => {
  const written: number[] = [];
  const write = async (data: Uint8Array) => {
    written.push(data[0] as number);
    return 1;
  };
  vi.stubGlobal("Deno", { stdout: { write } });
  expect(await openOutput()(Uint8Array.of(97, 98, 10))).toBe(true);
  expect(written).toEqual([97, 98, 10]);
});

test("on Deno, distinguishes a closed pipe from other write errors", async () => {
  const failWith = (code: string) => {
    vi.stubGlobal("Deno", { stdout: { write: () => Promise.reject(Object.assign(new Error(code), { code })) } });
    return openOutput()(Uint8Array.of(10));
  };
  expect(await failWith("EPIPE")).toBe(false);
  await expect(failWith("ENOSPC")).rejects.toThrow("cannot write to standard output");
});
