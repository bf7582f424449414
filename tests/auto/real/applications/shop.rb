# Configures Active Record from database.yml, as Rails does when it starts.
require "active_record"
require "active_support/configuration_file"

ActiveRecord::Base.configurations = ActiveSupport::ConfigurationFile.parse("#{__dir__}/database.yml")
ActiveRecord::Base.establish_connection(:production)
puts ActiveRecord::Base.connection.select_value("SELECT upper('welcome')")
