"""The models, as they are at the first migration and, with LIBRARY_VERSION=2, at the second."""

import os

from django.db import models

IS_LATER = os.environ["LIBRARY_VERSION"] == "2"


class Author(models.Model):
    name = models.CharField(max_length=200 if IS_LATER else 100)
    email = models.EmailField(unique=True)

    def __str__(self):
        return self.name


class Tag(models.Model):
    name = models.SlugField()


class Book(models.Model):
    title = models.CharField(max_length=200)
    author = models.ForeignKey(Author, on_delete=models.CASCADE)
    tags = models.ManyToManyField(Tag, blank=True)
    price = models.DecimalField(max_digits=8, decimal_places=2)
    details = models.JSONField(default=dict, blank=True)
    published = models.DateTimeField()
    if IS_LATER:
        stock = models.PositiveIntegerField(default=0)

    class Meta:
        unique_together = [("author", "title")] if IS_LATER else []

    def __str__(self):
        return self.title
