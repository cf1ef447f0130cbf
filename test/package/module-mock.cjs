// A module mock of Node's test runner must reach CommonJS code, or a unit test would publish to a real broker.
const { equal } = require("node:assert/strict");
const { mock } = require("node:test");

const name = "@danube-messaging/client";
for (const connect of [() => {}, () => {}]) {
  const mocked = mock.module(name, { namedExports: { connect } });
  equal(require(name).connect, connect);
  mocked.restore();
}
equal(require(name).connect.name, "connect");
