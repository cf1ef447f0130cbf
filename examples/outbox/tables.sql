-- Apply this with your migration tool. If replicas created the tables, simultaneous starts would fail.

-- In the publisher's database:
CREATE TABLE orders (id TEXT PRIMARY KEY, customer TEXT, total NUMERIC, digest TEXT);
CREATE TABLE outbox (
  position BIGSERIAL UNIQUE,
  id TEXT PRIMARY KEY,
  payload TEXT NOT NULL,
  created_at TIMESTAMPTZ NOT NULL DEFAULT now(),
  sent_at BIGINT, -- in milliseconds, by the database's clock
  sends INT NOT NULL DEFAULT 0,
  error TEXT
);

-- In the consumer's database:
CREATE TABLE invoices (order_id TEXT PRIMARY KEY, total NUMERIC CHECK (total >= 0));
