"""When an object of each kind counts as up. Only an objection keeps one down."""
