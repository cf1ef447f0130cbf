import type { Interceptor, Transport } from "@connectrpc/connect";
import { expect, test } from "vitest";
import type { BrokerTransport, CreateTransport } from "../../../src/transport/broker-transport.ts";
import { adaptCustomTransport } from "../../../src/transport/connect/translate.ts";
import {
  selectTransport,
  type TransportFactory,
  type TransportName,
  type TransportTable,
} from "../../../src/transport/select-transport.ts";
import type { DialOptions, TlsOptions } from "../../../src/transport/transport-options.ts";

const create: CreateTransport = () => ({ close() {} }) as BrokerTransport;
const socket = { create, checkDialOptions: "it dials as it likes" };
const dialOptions: DialOptions[] = [];
const createIntercepted: CreateTransport = () => ({ close() {} }) as BrokerTransport;
const fetch = { create, createIntercepted, checkDialOptions: (options: DialOptions) => void dialOptions.push(options) };
const proxy = "http://proxy:3128";
const table: TransportTable = { auto: socket, node: "there is no Node", socket, fetch, adapt: adaptCustomTransport };
const lean: TransportTable = { ...table, adapt: "it takes Connect" };

const select = (transport: TransportName | TransportFactory, tls?: TlsOptions) =>
  selectTransport({ transport, tls }, table);

test("selects a built-in transport by name", () => {
  expect(select("auto")).toBe(create);
  expect(select("socket", {})).toBe(create);
});

test("explains why a requested transport is unavailable", () => {
  expect(() => select("node")).toThrow(
    new TypeError(`"transport" cannot be "node" in this environment: there is no Node`),
  );
});

test("rejects TLS and proxy settings that the transport does not support", () => {
  expect(() => select("auto", { ca: "pem" })).toThrow(
    new TypeError(`"tls.ca" is not supported by this transport: it dials as it likes`),
  );
  expect(() => select("auto", { ca: undefined, key: "k", cert: "c" })).toThrow(/^"tls.key" is not supported/);
  expect(() => selectTransport({ transport: "auto", tls: () => ({}) }, table)).toThrow(/^"tls" is not supported/);
  expect(() => selectTransport({ transport: "auto", proxy }, table)).toThrow(/^"proxy" is not supported/);
  expect(select("auto", { ca: undefined })).toBe(create);
});

test("passes TLS and proxy settings to the transport for validation", () => {
  const options = { transport: "fetch", proxy, tls: () => ({}) } as const;
  dialOptions.length = 0;
  expect(selectTransport(options, table)).toBe(create);
  expect(dialOptions).toEqual([options]);
});

test("rejects the proxy option with a custom transport", () => {
  expect(() => selectTransport({ transport: () => ({}) as Transport, proxy }, table)).toThrow(
    /^"proxy" is not supported/,
  );
});

test("selects a transport that supports interceptors if interceptors are configured", () => {
  const interceptors: Interceptor[] = [(next) => next];
  expect(selectTransport({ transport: "fetch", interceptors }, table)).toBe(createIntercepted);
  expect(selectTransport({ transport: "fetch", interceptors: [] }, table)).toBe(create);
  expect(() => selectTransport({ transport: "socket", interceptors }, lean)).toThrow(
    new TypeError(`"interceptors" is not supported in this entry point: it takes Connect`),
  );
});

test("rejects a custom transport in an entry point that does not include Connect", () => {
  const transport = () => ({}) as Transport;
  expect(() => selectTransport({ transport }, lean)).toThrow(
    new TypeError(`"transport" cannot be a function in this entry point: it takes Connect`),
  );
});

test("passes TLS settings to a custom transport", () => {
  const calls: unknown[] = [];
  const customFactory: TransportFactory = (url, { tls }) => {
    calls.push(url, tls);
    return { unary: () => new Promise(() => {}) } as unknown as Transport;
  };
  select(customFactory, { ca: "pem" })("https://b", { tls: { ca: "pem" } });
  expect(calls).toEqual(["https://b", { ca: "pem" }]);
});

test("throws if a transport factory does not return a Connect transport", async () => {
  const expectRejected = (input: unknown) =>
    expect(() => select(() => input as Transport)("http://b", {})).toThrow(
      /^"transport" must return a Connect transport/,
    );
  expectRejected(undefined);
  expectRejected({});
  expectRejected(Promise.reject(new Error("nobody else would look at it")));
});
