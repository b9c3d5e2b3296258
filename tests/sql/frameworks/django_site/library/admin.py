from django.contrib import admin

from .models import Author, Book

admin.site.register(Author)
admin.site.register(
    Book, list_display=["title", "author"], list_filter=["author"], search_fields=["title"], date_hierarchy="published"
)
