import type { Interceptor, Transport } from "@connectrpc/connect";
import { expect, test } from "vitest";
import type { BrokerTransport, CreateTransport } from "../../../src/transport/broker-transport.ts";
import { adapted } from "../../../src/transport/connect/translate.ts";
import {
  selectTransport,
  type TransportFactory,
  type TransportName,
  type TransportTable,
} from "../../../src/transport/select-transport.ts";
import type { DialOptions, TlsOptions } from "../../../src/transport/transport-options.ts";

const create: CreateTransport = () => ({ close() {} }) as BrokerTransport;
const socket = { create, dials: "it dials as it likes" };
const looked: DialOptions[] = [];
const intercepted: CreateTransport = () => ({ close() {} }) as BrokerTransport;
const fetch = { create, intercepted, dials: (options: DialOptions) => void looked.push(options) };
const proxy = "http://proxy:3128";
const table: TransportTable = { auto: socket, node: "there is no Node", socket, fetch, adapt: adapted };
const lean: TransportTable = { ...table, adapt: "it takes Connect" };

const select = (transport: TransportName | TransportFactory, tls?: TlsOptions) =>
  selectTransport({ transport, tls }, table);

test("by name, what the entry point has", () => {
  expect(select("auto")).toBe(create);
  expect(select("socket", {})).toBe(create);
});

test("what it does not have is refused, and why", () => {
  expect(() => select("node")).toThrow(new TypeError(`"transport" cannot be "node" here: there is no Node`));
});

test("settings that cannot be honoured are refused, and why", () => {
  expect(() => select("auto", { ca: "pem" })).toThrow(
    new TypeError(`"tls.ca" cannot be honoured here: it dials as it likes`),
  );
  expect(() => select("auto", { ca: undefined, key: "k", cert: "c" })).toThrow(/^"tls.key" cannot/);
  expect(() => selectTransport({ transport: "auto", tls: () => ({}) }, table)).toThrow(/^"tls" cannot/);
  expect(() => selectTransport({ transport: "auto", proxy }, table)).toThrow(/^"proxy" cannot/);
  expect(select("auto", { ca: undefined })).toBe(create);
});

test("others are looked at by who dials", () => {
  const options = { transport: "fetch", proxy, tls: () => ({}) } as const;
  looked.length = 0;
  expect(selectTransport(options, table)).toBe(create);
  expect(looked).toEqual([options]);
});

test("a transport of the user's goes through no proxy of ours", () => {
  expect(() => selectTransport({ transport: () => ({}) as Transport, proxy }, table)).toThrow(/^"proxy" cannot/);
});

test("interceptors get a transport that has them, or are refused", () => {
  const interceptors: Interceptor[] = [(next) => next];
  expect(selectTransport({ transport: "fetch", interceptors }, table)).toBe(intercepted);
  expect(selectTransport({ transport: "fetch", interceptors: [] }, table)).toBe(create);
  expect(() => selectTransport({ transport: "socket", interceptors }, lean)).toThrow(
    new TypeError(`"interceptors" cannot be had here: it takes Connect`),
  );
});

test("where there is no Connect, a transport of the user's is refused, and why", () => {
  const transport = () => ({}) as Transport;
  expect(() => selectTransport({ transport }, lean)).toThrow(
    new TypeError(`"transport" cannot be a function here: it takes Connect`),
  );
});

test("a transport of the user's gets whatever settings there are", () => {
  const given: unknown[] = [];
  const mine: TransportFactory = (url, { tls }) => {
    given.push(url, tls);
    return { unary: () => new Promise(() => {}) } as unknown as Transport;
  };
  select(mine, { ca: "pem" })("https://b", { tls: { ca: "pem" } });
  expect(given).toEqual(["https://b", { ca: "pem" }]);
});

test("what a user's function gives must be a transport", async () => {
  const refuses = (given: unknown) =>
    expect(() => select(() => given as Transport)("http://b", {})).toThrow(
      /^"transport" must give a Connect transport/,
    );
  refuses(undefined);
  refuses({});
  refuses(Promise.reject(new Error("nobody else would look at it")));
});
