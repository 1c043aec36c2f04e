# build.py adds the pages, and the navigation from docs/README.md.
site_name: conclave
strict: true
use_directory_urls: false
theme:
  name: material
  font: false  # they would come from the network
  features: [navigation.tabs, search.highlight]
extra:
  generator: false
extra_css: [site.css]
markdown_extensions:
  - toc: {permalink: true}
  - pymdownx.superfences
