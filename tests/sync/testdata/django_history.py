"""Applies the migrations of Celery's Django applications one by one, and writes after each."""

import contextlib
import datetime
import itertools
import sys
import time
from urllib.parse import urlparse

import django
import pymysql
from django.conf import settings
from django.db import IntegrityError, connection, models
from django.db.migrations.executor import MigrationExecutor

numbers = itertools.count(1)


def value_of(field):
    n = next(numbers)
    if field.is_relation:
        return field.related_model.objects.last()
    if isinstance(field, models.BooleanField):
        return n % 2 == 0
    if isinstance(field, models.DateTimeField):
        return datetime.datetime(2024, 1, 1, tzinfo=datetime.timezone.utc) + datetime.timedelta(seconds=n * 1000.25)
    if isinstance(field, (models.CharField, models.TextField)):
        return f"{n}é"
    if isinstance(field, (models.IntegerField, models.DecimalField)):
        return n % 900
    return field.get_default()


def write(model):
    fields = [f for f in model._meta.concrete_fields if not f.auto_created]
    with contextlib.suppress(IntegrityError):
        rows = [model.objects.create(**{f.name: value_of(f) for f in fields}) for _ in range(2)]
        model.objects.filter(pk=model.objects.first().pk).update(**{fields[-1].name: value_of(fields[-1])})
        rows[0].delete()


def main():
    url = urlparse(sys.argv[1])
    pymysql.version_info = (2, 2, 1, "final", 0)
    pymysql.install_as_MySQLdb()
    engine = "django.db.backends." + ("mysql" if url.scheme == "mysql" else "postgresql")
    database = {"ENGINE": engine, "NAME": url.path[1:], "USER": url.username, "HOST": url.hostname, "PORT": url.port}
    own = ["django.contrib." + name for name in ("contenttypes", "auth", "sessions")]
    settings.configure(DATABASES={"default": database},
                       INSTALLED_APPS=[*own, "django_celery_beat", "django_celery_results"])
    django.setup()
    executor = MigrationExecutor(connection)
    plan = executor.migration_plan(executor.loader.graph.leaf_nodes())
    state = None
    for step in plan:
        state = executor.migrate([], plan=[step], state=state)
        for model in state.apps.get_models(include_auto_created=True):
            if model._meta.app_label == step[0].app_label:
                write(model)
        time.sleep(0.3)
    print(len(plan), "migrations")


main()
