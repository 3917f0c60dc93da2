paths:
  .github/workflows/night.yml:
    ignore:
      # GitHub documents both in its reference of contexts; actionlint 1.7.12 does not know them.
      - property "workflow_(repository|sha)" is not defined
