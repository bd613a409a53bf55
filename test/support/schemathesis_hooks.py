"""What Schemathesis cannot learn from the OpenAPI document."""
import schemathesis

# Without a serializer for the type of export files, Schemathesis cannot call the import.
schemathesis.serializer.alias("application/x-ndjson", "application/octet-stream")


@schemathesis.hook
def before_call(context, case, kwargs):
    """A schema cannot say that two parameters exclude each other, so a valid call keeps only one."""
    is_valid = case.meta is not None and case.meta.generation.mode.is_positive
    if is_valid and case.operation.label == "GET /cluster/schedules" and "name" in (case.query or {}):
        case.query.pop("namePrefix", None)
