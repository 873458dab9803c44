CREATE TABLE customers (
  id int AUTO_INCREMENT PRIMARY KEY, name varchar(40) NOT NULL, email varchar(30) UNIQUE, phone char(12), born date,
  active boolean NOT NULL DEFAULT true, created timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP,
  updated timestamp NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP);
CREATE TABLE orders (
  line smallint, id bigint unsigned, price decimal(10, 2) NOT NULL, state enum('new', 'paid') DEFAULT 'new',
  placed datetime DEFAULT CURRENT_TIMESTAMP, PRIMARY KEY (id, line));
CREATE TABLE notes (title varchar(20), `the text` text COMMENT 'in any language');
CREATE TABLE codes (code char(3) NOT NULL, n int, UNIQUE KEY (code));
CREATE TABLE outbox (
  id char(36) PRIMARY KEY, aggregatetype varchar(255) NOT NULL, aggregateid varchar(255) NOT NULL,
  type varchar(255) NOT NULL, payload json);

INSERT INTO customers (name, email, phone, born) VALUES
  ('Zoë', 'zoe@example.com', '555 0100', '1969-07-20'), ('李雷', NULL, NULL, NULL), ('Annabel', 'a@example.com', '', NULL);
INSERT INTO orders (id, line, price) VALUES (1, 1, 19.90), (1, 2, -0.05);
INSERT INTO notes VALUES ('first', 'a "quoted"\nline');
INSERT INTO codes VALUES ('EUR', 978);
INSERT INTO outbox VALUES ('e1', 'order', '1', 'Placed', '{"id": 1, "lines": [{"price": 19.9}]}');
