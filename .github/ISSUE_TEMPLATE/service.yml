name: New service
description: The gate should support another service or protocol.
body:
  - type: input
    id: service
    attributes:
      label: Which service?
    validations:
      required: true
  - type: textarea
    id: ready
    attributes:
      label: When is it ready for your application?
      description: For example, when your application can log in, or when a queue exists.
    validations:
      required: true
  - type: textarea
    id: today
    attributes:
      label: How do you check this today?
      description: A command or a script is most helpful.
