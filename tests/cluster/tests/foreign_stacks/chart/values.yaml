page: white
web:
  repository: shop.test/web
  nodePort: 30083
worker:
  image: docker.io/library/answer:1
