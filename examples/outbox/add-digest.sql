-- Migrates an orders table that has no digest column. It is safe to repeat, and the earlier release keeps working.
-- Existing orders get no digest, because their requests are gone.
ALTER TABLE orders ADD COLUMN IF NOT EXISTS digest TEXT;
