UPDATE types_old SET i8 = 5;
UPDATE defaults_old SET d = 5;

BEGIN;
INSERT INTO customers (name, email) VALUES ('Dara', 'dara@example.com'), ('Emil', NULL);
INSERT INTO orders (id, line, price) VALUES (2, 1, 100);
UPDATE customers SET active = false, phone = '555 0199' WHERE id = 1;
INSERT INTO outbox VALUES
  ('e2', 'order', '2', 'Placed', '{"id": 2, "lines": [{"price": 0.5}]}'), ('e3', 'customer', '4', 'Joined', '{"name": "Dara"}');
DELETE FROM outbox WHERE id = 'e2';
COMMIT;

UPDATE customers SET id = 20 WHERE id = 2;
DELETE FROM orders WHERE line = 2;
UPDATE notes SET `the text` = NULL;
DELETE FROM notes;
UPDATE codes SET n = 0;

ALTER TABLE customers ADD vip boolean DEFAULT false AFTER name, DROP created, MODIFY phone varchar(20);
UPDATE customers SET vip = true WHERE id = 3;
ALTER TABLE orders CHANGE price total decimal(12, 3), ALTER state SET DEFAULT 'paid';
CREATE INDEX by_state ON orders (state);
RENAME TABLE codes TO currencies;
INSERT INTO currencies VALUES ('CHF', 756);
TRUNCATE TABLE orders;
DROP TABLE notes;
INSERT INTO orders (id, line, total) VALUES (3, 1, 1.005);
DELETE FROM customers WHERE id = 3;
