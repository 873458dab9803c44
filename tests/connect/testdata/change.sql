-- A transaction of pgbench. :rows is the number of the first rows.
\set id random(1, :rows)
\set gone random(1, 20 * :rows)
\set n random(0, 1000000)
BEGIN;
INSERT INTO kinds SELECT k.* FROM kind(nextval('ids')::integer, 0, :n) k;
UPDATE kinds SET (rev, flag, price, exact, name, image, moment, span, strict, tags, words) =
  (SELECT kinds.rev + 1, flag, price, exact, name, image, moment, span, strict, tags, words FROM kind(0, 0, :n)) WHERE id = :id;
DELETE FROM kinds WHERE id = :gone;
\if :n % 20 = 0
ROLLBACK;
\else
COMMIT;
\endif
