using System.Collections;
using System.Runtime.CompilerServices;
using System.Text;
using CasPaxos.Orleans.Following;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace CasPaxos.Orleans.Queries;

/// <summary>Prepares a row and all that it owns for Entity Framework.</summary>
internal static class RowGraph
{
    private static readonly UTF8Encoding Strict =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private static readonly bool TakesOffsets =
        AppContext.TryGetSwitch("Npgsql.EnableLegacyTimestampBehavior", out var isLegacy) && isLegacy;

    /// <summary>
    /// Returns a copy in which no entity occurs twice. Entity Framework gives an object one owner, and so would move a
    /// shared address from one row to the next. It also writes into the objects, which belong to the mapping.
    /// </summary>
    /// <exception cref="KeyFailedException">The database could not return one of the values.</exception>
    public static object Copy(object row, IEntityType type, bool isPostgres)
    {
        Check(row, type, isPostgres);
        var copy = MemberwiseClone(row);
        foreach (var navigation in type.GetNavigations().Where(static one => !one.IsOnDependent))
        {
            if (!navigation.IsShadowProperty() && navigation.GetGetter().GetClrValue(row) is { } owned)
            {
                Set(copy, navigation, navigation.IsCollection ? CopyItems(owned) : CopyOwned(owned));
            }

            object CopyItems(object items)
            {
                var accessor = navigation.GetCollectionAccessor()!;
                var collection = accessor.Create();
                foreach (var item in (IEnumerable)items)
                {
                    accessor.AddStandalone(
                        collection, CopyOwned(item ?? throw Refuse(navigation, "has null among its items.")));
                }

                return collection;
            }

            object CopyOwned(object part)
            {
                var own = Copy(part, navigation.TargetEntityType, isPostgres);
                if (navigation.Inverse is { } owner)
                {
                    Set(own, owner, copy);
                }

                return own;
            }
        }

        return copy;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern object MemberwiseClone(object value);

    private static void Set(object entity, INavigation navigation, object value)
    {
        if (navigation.FieldInfo is { } field)
        {
            field.SetValue(entity, value);
        }
        else
        {
            navigation.PropertyInfo?.SetValue(entity, value);
        }
    }

    private static void Check(object holder, ITypeBase type, bool isPostgres)
    {
        foreach (var property in type.GetProperties())
        {
            if (!property.IsShadowProperty() && property.GetValueConverter() is null)
            {
                Check(property.GetGetter().GetClrValue(holder), property, isPostgres);
            }
        }

        foreach (var complex in type.GetComplexProperties().Where(static one => !one.IsShadowProperty()))
        {
            var value = complex.GetGetter().GetClrValue(holder);
            foreach (var part in (complex.IsCollection ? (IEnumerable?)value ?? "" : new[] { value }).OfType<object>())
            {
                Check(part, complex.ComplexType, isPostgres);
            }
        }
    }

    private static void Check(object? value, IProperty property, bool isPostgres)
    {
        if (value is string text && !IsUnicode(text))
        {
            throw Refuse(property, "has half of a surrogate pair, which UTF-8 cannot hold. Cut texts between runes.");
        }

        if (value is DateTimeOffset { Offset.Ticks: not 0 } && isPostgres && !TakesOffsets
            && !property.DeclaringType.IsMappedToJson()
            && property.GetRelationalTypeMapping() is
            { Converter: null, StoreTypeNameBase: "timestamp with time zone" or "timestamptz" })
        {
            throw Refuse(property, "has an offset, which PostgreSQL does not store. Map it with ToUniversalTime().");
        }

        foreach (var item in value as IReadOnlyCollection<string> ?? [])
        {
            Check(item, property, isPostgres);
        }
    }

    private static bool IsUnicode(string text)
    {
        try
        {
            return Strict.GetByteCount(text) >= 0;
        }
        catch (EncoderFallbackException)
        {
            return false;
        }
    }

    private static KeyFailedException Refuse(IPropertyBase member, string why) =>
        new($"{member.DeclaringType.ClrType.Name}.{member.Name} {why}");
}
