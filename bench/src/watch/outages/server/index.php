<?php
// The catalog of the outages' server. Like a framework, it turns warnings into exceptions.
set_error_handler(fn ($level, $message, $file, $line) => throw new ErrorException($message, 0, $level, $file, $line));

if (file_exists(__DIR__ . '/.maintenance')) {
    http_response_code(503);
    exit('We will be back soon.');
}

$path = parse_url($_SERVER['REQUEST_URI'], PHP_URL_PATH);
file_put_contents(__DIR__ . '/logs/views.log', date('c') . " viewed $path\n", FILE_APPEND);

$database = new PDO('mysql:host=127.0.0.1;dbname=shop', 'shop', getenv('DB_PASSWORD'));
$query = $database->prepare('SELECT name, price FROM products WHERE id >= ? ORDER BY id LIMIT 10');
$query->execute([(int) basename($path)]);
echo json_encode($query->fetchAll(PDO::FETCH_ASSOC));
