# Calls Active Record like Rails' tasks db:migrate, db:rollback and db:schema:load.
require "logger"
require "active_record"

url, task = ARGV
ActiveRecord::Base.establish_connection(url)
ActiveRecord::Migrator.migrations_paths = ["migrations"]
migrations = ActiveRecord::Base.connection.migration_context

case task
when "db:migrate" then migrations.migrate
when "db:rollback" then migrations.rollback
when "db:schema:load" then load "./schema.rb"
else abort "unknown task: #{task}"
end
