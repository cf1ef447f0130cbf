import type { Metadata } from "../broker-transport.ts";
import type { HeaderFields } from "../http2/fields.ts";

/** Returns the request header fields required by RFC 9113 §8.3.1 and by gRPC over HTTP/2. */
export function requestFields(protocol: string, host: string, path: string, timeout: string | null): HeaderFields {
  const scheme = protocol.slice(0, -1);
  return [
    ":method",
    "POST",
    ":scheme",
    scheme,
    ":path",
    path,
    ":authority",
    host,
    ...(timeout ? ["grpc-timeout", timeout] : []),
    "te",
    "trailers",
  ];
}

/** Flattens metadata, omitting the fields that {@link requestFields} sets. */
export function toFields(header: Metadata): string[] {
  const fields: string[] = [];
  for (const [name, value] of header) {
    if (name !== "te" && name !== "grpc-timeout") {
      fields.push(name, value);
    }
  }
  return fields;
}

export function toHeaders(fields: HeaderFields): Headers {
  const header = new Headers();
  copyInto(header, fields);
  return header;
}

export function copyInto(header: Headers, fields: HeaderFields): void {
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] as string;
    if (!name.startsWith(":")) {
      header.append(name, fields[i + 1] as string);
    }
  }
}
