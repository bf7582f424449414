apiVersion: v2
name: shop
description: A chart whose pods wait for their dependencies without a script
version: 1.0.0
