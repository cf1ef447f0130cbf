import type { withClientsAdmin } from "./admin/connection.ts";

/** {@link withClientsAdmin}, imported lazily, because the admin client would delay startup by about 250 ms. */
export const withLazyAdmin: typeof withClientsAdmin = async (values, callback) =>
  (await import("./admin/connection.ts")).withClientsAdmin(values, callback);
