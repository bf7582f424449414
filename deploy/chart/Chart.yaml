apiVersion: v2
name: service-precheck
description: An admission policy that makes annotated pods wait for their dependencies
version: 0.9.0
