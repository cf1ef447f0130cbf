-- Apply this with your migration tool. If replicas created the tables, simultaneous starts would fail.

-- In the publisher's database:
CREATE TABLE orders (id TEXT PRIMARY KEY, customer TEXT, total NUMERIC);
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

INSERT INTO orders SELECT ('(confirmed,"Zoë 😀",12.5)'::orders).*;
INSERT INTO orders SELECT ('(unconfirmed,"Zoë 😀",12.5)'::orders).*;
INSERT INTO orders SELECT ('(failed,"Zoë 😀",-1)'::orders).*;
INSERT INTO orders SELECT ('(sent,"Zoë 😀",12.5)'::orders).*;
INSERT INTO orders SELECT ('(waiting,"Zoë 😀",0.30000000000000004)'::orders).*;
INSERT INTO outbox SELECT ('(2,unconfirmed,"{""id"":""unconfirmed"",""customer"":""Zoë 😀"",""total"":12.5}","2027-01-04 23:11:14.835+00",1799104274837,1,)'::outbox).*;
INSERT INTO outbox SELECT ('(4,sent,"{""id"":""sent"",""customer"":""Zoë 😀"",""total"":12.5}","2027-01-04 23:11:14.836+00",1799104274837,1,)'::outbox).*;
INSERT INTO outbox SELECT ('(3,failed,"{""id"":""failed"",""customer"":""Zoë 😀"",""total"":-1}","2027-01-04 23:11:14.836+00",,1,"the total is negative")'::outbox).*;
INSERT INTO outbox SELECT ('(5,waiting,"{""id"":""waiting"",""customer"":""Zoë 😀"",""total"":0.30000000000000004}","2027-01-04 23:11:14.843+00",,0,)'::outbox).*;
INSERT INTO invoices SELECT ('(confirmed,12.5)'::invoices).*;
INSERT INTO invoices SELECT ('(unconfirmed,12.5)'::invoices).*;
SELECT setval('outbox_position_seq', max(position)) FROM outbox;
