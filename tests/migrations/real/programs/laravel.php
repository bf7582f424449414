<?php
// Calls Laravel's migrator like the commands migrate and migrate:rollback. Arguments: URL up|down
require "Illuminate/Database/autoload.php";
require "Illuminate/Filesystem/autoload.php";

use Illuminate\Database\Capsule\Manager;
use Illuminate\Database\Migrations\{DatabaseMigrationRepository, Migrator};
use Illuminate\Filesystem\Filesystem;

[, $url, $direction] = $argv;
$capsule = new Manager();
$capsule->addConnection(["url" => $url, "schema" => "public"]);
$capsule->setAsGlobal();
$databases = $capsule->getDatabaseManager();

$repository = new DatabaseMigrationRepository($databases, "migrations");
if (!$repository->repositoryExists()) {
    $repository->createRepository();
}
$migrator = new Migrator($repository, $databases, new Filesystem());
$direction == "up" ? $migrator->run("migrations") : $migrator->rollback("migrations", ["step" => 1]);
