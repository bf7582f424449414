"""The URLs of this project."""

from django.core.cache import cache
from django.http import HttpRequest, JsonResponse
from django.urls import path

from service_precheck.integrations.django.monitor import health


def home(_: HttpRequest) -> JsonResponse:
    visits = None
    if health["cache"]:
        cache.add("visits", 0)
        visits = cache.incr("visits")
    return JsonResponse({"visits": visits})


urlpatterns = [path("", home)]
