using System.Collections.Immutable;
using System.Linq.Expressions;
using System.Reflection;
using System.Text.Json;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Metadata.Conventions;
using Microsoft.EntityFrameworkCore.Metadata.Conventions.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Storage.Json;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>
/// Stores an <see cref="ImmutableList{T}"/> of simple values as a <see cref="List{T}"/> is stored. Entity Framework
/// accepts such a property, but then fails each row, because it cannot create the list.
/// </summary>
internal sealed class ImmutableLists(IRelationalTypeMappingSource mappings)
    : IConventionSetPlugin, IModelFinalizingConvention
{
    private delegate CoreTypeMapping Mapper(CoreTypeMapping list);

    public ConventionSet ModifyConventions(ConventionSet conventionSet)
    {
        conventionSet.Add(this);
        return conventionSet;
    }

    public void ProcessModelFinalizing(
        IConventionModelBuilder modelBuilder, IConventionContext<IConventionModelBuilder> context)
    {
        var model = modelBuilder.Metadata;
        foreach (var property in model.GetEntityTypes().SelectMany(CollatedTexts.Convention.PropertiesOf))
        {
            if (property.ClrType is { GenericTypeArguments: [var item] } type
                && type.GetGenericTypeDefinition() == typeof(ImmutableList<>) && property.GetValueConverter() is null
                && mappings.FindMapping((IProperty)property)?.ElementTypeMapping is { } element
                && mappings.FindMapping(typeof(List<>).MakeGenericType(item), (IModel)model, element) is { } list)
            {
                property.Builder.HasTypeMapping(typeof(ImmutableLists)
                    .GetMethod(nameof(Map), BindingFlags.Static | BindingFlags.NonPublic)!
                    .MakeGenericMethod(item).CreateDelegate<Mapper>()(list));
            }
        }
    }

    private static CoreTypeMapping Map<T>(CoreTypeMapping list)
    {
        var json = new JsonList<T>(list.JsonValueReaderWriter!);
        Func<ImmutableList<T>, string> write = json.ToJsonString;
        Func<string, ImmutableList<T>> read = text => (ImmutableList<T>)json.FromJsonString(text);
        return new StringTypeMapping("TEXT", dbType: null).WithComposedConverter(
            new ValueConverter<ImmutableList<T>, string>(items => write(items), text => read(text)),
            new ValueComparer<ImmutableList<T>>(favorStructuralComparisons: false), // It cannot change.
            keyComparer: null,
            list.ElementTypeMapping,
            json);
    }

    /// <summary>Entity Framework reads a column with this, and not with the converter.</summary>
    private sealed class JsonList<T>(JsonValueReaderWriter list) : JsonValueReaderWriter<ImmutableList<T>>
    {
        public override Expression ConstructorExpression => Expression.Constant(this);

        public override ImmutableList<T> FromJsonTyped(
            ref Utf8JsonReaderManager manager, object? existingObject = null) =>
            [.. (IEnumerable<T>)list.FromJson(ref manager)];

        public override void ToJsonTyped(Utf8JsonWriter writer, ImmutableList<T> value) =>
            list.ToJson(writer, value.ToList());
    }
}
