MODEL (
  name shop.sales,
  kind SEED (path '../seeds/sales.csv'),
  columns (id INT, item_id INT, amount DECIMAL(10, 2), day DATE)
);
