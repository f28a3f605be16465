/* Review of [], {} and "" where they would weaken a check. The schema tables mark the
 * fields (`enum field_empty`); schema_empty.c checks null. */
#include "model/review/review_match.h"

/* One step of the way to a value. The path is formatted only for a report. */
struct step {
    const struct step *parent;
    const char *name;
    size_t index; /* SIZE_MAX: not in a list */
};

static const char *path_of(struct review *review, const struct step *step)
{
    if (step == NULL)
        return "spec";
    const char *parent = path_of(review, step->parent);
    return step->index == SIZE_MAX
               ? review_text(review, "%s.%s", parent, step->name)
               : review_text(review, "%s.%s[%zu]", parent, step->name, step->index);
}

static bool is_text(const struct field *field)
{
    return field->type == FIELD_STRING || field->type == FIELD_REGEX;
}

static void report(struct review *review, const struct field *field,
                   const struct step *step)
{
    const char *path = path_of(review, step);

    if (field->shape == FIELD_ONE || step->index != SIZE_MAX)
        (field->empty == EMPTY_WARNS ? review_warning : review_error)(
            review, path, "empty_value", "give it a value, or remove it",
            "the text is empty");
    else
        (field->empty == EMPTY_WARNS ? review_warning : review_error)(
            review, path, "empty_value", "add an entry, or remove the key",
            "it is empty, %s",
            field->initial != NULL ? "so it accepts nothing" : "so it restricts nothing");
}

static void check_field(struct review *review, const struct field *field, const void *slot,
                        struct step step)
{
    const ARRAY(const char) *list = slot;

    if (field->shape == FIELD_ONE
            ? is_text(field) && ((const struct slice *)slot)->size == 0
            : list->count == 0)
        report(review, field, &step);
    if (field->shape == FIELD_ONE || !is_text(field))
        return;
    for (size_t i = 0; i < list->count; i++) {
        const void *item = list->items + i * field->item_size;
        const struct pair *pair = item;
        if (field->shape == FIELD_LIST && ((const struct slice *)item)->size == 0)
            report(review, field, &(struct step){step.parent, step.name, i});
        else if (field->shape == FIELD_MAP && pair->value.size == 0)
            review_error(review, path_of(review, &step), "empty_value",
                         "give it a value, or remove it", "the value of '%.*s' is empty",
                         REVIEW_SHOWN(pair->name));
    }
}

static void walk(struct review *review, const struct schema *schema, const void *object,
                 const struct step *parent)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (!field_is_set(object, field->number))
            continue;
        const void *slot = (const char *)object + field->offset;
        const ARRAY(const char) *list = slot;
        struct step step = {parent, field->name, SIZE_MAX};
        if (field->empty >= EMPTY_WARNS)
            check_field(review, field, slot, step);
        if (field->schema == NULL)
            continue;
        if (field->shape == FIELD_LIST)
            for (step.index = 0; step.index < list->count; step.index++)
                walk(review, field->schema, list->items + step.index * field->item_size,
                     &step);
        else if (field->type == FIELD_SECTION)
            walk(review, field->schema, *(const void *const *)slot, &step);
        else if (field->type == FIELD_INLINE)
            walk(review, field->schema, field_inline(slot), parent);
        else
            walk(review, field->schema, slot, &step);
    }
}

static bool is_given(const struct schema *schema, const void *object, const char *section,
                     const char *name)
{
    const struct field *outer = schema_field(schema, slice_from_string(section), NULL);

    return field_is_set(object,
                        schema_field(outer->schema, slice_from_string(name), NULL)->number);
}

static bool lacks_lists(const struct addresses_policy *addresses)
{
    return addresses != NULL && addresses->set == 0;
}

static bool lacks_methods(const struct auth_policy *auth)
{
    return auth != NULL && auth->set != 0 && auth->jwt == NULL && auth->api_key == NULL &&
           auth->basic == NULL && auth->client_cert == NULL && auth->forward == NULL;
}

/* A patch that deletes the last list or method leaves an empty section. That is a warning,
 * and stays one in later changes. Any other way to empty the section is an error. */
static void check_policy(struct review *review, const struct policy_spec *policy)
{
    static const struct policy_spec none = {.set = 0};
    const struct policy_spec *stored =
        review->stored != NULL ? resource_policy(review->stored) : &none;
    const bool is_patch = review->change != NULL && review->change->is_merged;
    const struct auth_policy *auth = policy->auth;
    const struct authorize_policy *authorize = policy->authorize;

    if (lacks_lists(policy->addresses))
        ((is_patch ? stored->addresses != NULL : lacks_lists(stored->addresses))
             ? review_warning
             : review_error)(review, "spec.addresses", "empty_value",
                             "add allow or deny, or remove the key",
                             "it is empty, so it restricts nothing");
    if (authorize != NULL && authorize->initial == DEFAULT_ALLOW &&
        authorize->rules.count == 0 &&
        is_given(&policy_schema, authorize, "authorize", "rules"))
        review_error(review, "spec.authorize.rules", "empty_value",
                     "add a rule, or remove the key",
                     "it is empty and the default is allow, so every request is allowed");
    if (lacks_methods(auth))
        ((is_patch ? stored->auth != NULL : lacks_methods(stored->auth)) ? review_warning
                                                                         : review_error)(
            review, "spec.auth", "empty_value", "add a method, such as apiKey: {}",
            "it has %s but no method, so no request is authenticated",
            is_given(&policy_schema, auth, "auth", "require") ? "require" : "optional");
}

void review_empty(struct review *review)
{
    const struct resource *resource = review->resource;
    const struct schema *schema = kind_schema(resource->kind);
    const struct policy_spec *policy = resource_policy(resource);
    const struct listener_tls *tls =
        resource->kind == KIND_LISTENER ? resource->listener->tls : NULL;

    walk(review, schema, resource->spec, NULL);
    if (policy != NULL)
        check_policy(review, policy);
    if (tls != NULL && tls->client_ca.form != BLOB_NONE &&
        !is_given(schema, tls, "tls", "clientAuth"))
        review_warning(review, "spec.tls.clientCa", "no_effect",
                       "set clientAuth to required, optional or none",
                       "without clientAuth, no client is asked for a certificate");
}
