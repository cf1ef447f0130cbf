version: v2
modules:
  - path: proto
lint:
  use:
    - MINIMAL
  except:
    # The packages are named by the broker ("danube", "danube_schema"), without a version.
    - PACKAGE_DIRECTORY_MATCH
breaking:
  use:
    - WIRE
