import { describe, expect, test } from "vitest";
import { exponentialBackoff } from "../../../src/lib/backoff.ts";

const minRandom = () => 0;
const maxRandom = () => 1;

describe("exponentialBackoff", () => {
  test("doubles the delay from 50 ms up to 2 s without jitter", () => {
    const backoff = exponentialBackoff({}, minRandom);
    expect([1, 2, 3, 4, 5, 6, 7, 8].map(backoff)).toEqual([50, 100, 200, 400, 800, 1_600, 2_000, 2_000]);
  });

  test("honors initialMs, factor and maxMs", () => {
    const backoff = exponentialBackoff({ initialMs: 10, factor: 3, maxMs: 100 }, minRandom);
    expect([1, 2, 3, 4, 100].map(backoff)).toEqual([10, 30, 90, 100, 100]);
  });

  test("caps the initial delay at maxMs", () => {
    expect(exponentialBackoff({ initialMs: 5_000, maxMs: 300 }, minRandom)(1)).toBe(300);
  });

  test("shortens the delay by at most the jitter fraction", () => {
    expect(exponentialBackoff({}, maxRandom)(1)).toBe(25);
    expect(exponentialBackoff({ jitter: 0.2 }, maxRandom)(1)).toBe(40);
    expect(exponentialBackoff({ jitter: 1 }, maxRandom)(3)).toBe(0);
    expect(exponentialBackoff({ jitter: 0 }, maxRandom)(3)).toBe(200);
  });

  test("does not overflow after many failures", () => {
    expect(exponentialBackoff({ factor: 100 }, minRandom)(1_000_000)).toBe(2_000);
  });

  test("randomizes the delay to between 50% and 100% of its base value by default", () => {
    const backoff = exponentialBackoff();
    const waits = Array.from({ length: 200 }, () => backoff(1));
    expect(new Set(waits).size).toBeGreaterThan(100);
    expect(Math.min(...waits)).toBeGreaterThanOrEqual(25);
    expect(Math.max(...waits)).toBeLessThanOrEqual(50);
  });
});
