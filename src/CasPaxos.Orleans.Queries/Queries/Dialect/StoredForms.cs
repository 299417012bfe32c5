using System.Linq.Expressions;
using System.Reflection;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>
/// Moves values between the forms in which SQLite holds them. The plain form is that of a property without
/// <c>HasConversion</c>. All computed values have it, because an application's converter may round.
/// </summary>
internal sealed class StoredForms(ISqlExpressionFactory sql, IRelationalTypeMappingSource mappings)
{
    private static readonly HashSet<Type> Structures =
    [
        typeof(string), typeof(decimal), typeof(Guid), typeof(DateTime), typeof(DateTimeOffset), typeof(TimeSpan),
        typeof(DateOnly), typeof(TimeOnly),
    ];

    public static bool IsStructure(Type type) => Structures.Contains(type);

    /// <summary>True for the types that have a plain form.</summary>
    public static bool IsScalar(Type type) => DotNetFunction.Underlying(type) is var plain
        && (plain.IsEnum || IsStructure(plain)
            || (plain.IsPrimitive && plain != typeof(nint) && plain != typeof(nuint)));

    public static bool AreSame(RelationalTypeMapping? left, RelationalTypeMapping? right) =>
        ExpressionEqualityComparer.Instance.Equals(
            left?.Converter?.ConvertToProviderExpression, right?.Converter?.ConvertToProviderExpression);

    public RelationalTypeMapping PlainOf(Type type) => mappings.FindMapping(DotNetFunction.Underlying(type))!;

    /// <summary>True for a scalar that is stored through a converter of the application.</summary>
    public bool IsConverted(SqlExpression value) =>
        value.TypeMapping is { Converter: not null } mapping && IsScalar(value.Type)
        && DotNetFunction.Underlying(mapping.ClrType) == value.Type && !AreSame(mapping, PlainOf(value.Type));

    /// <summary>True if SQLite would mix stored forms, such as the ticks of one time and the text of another.</summary>
    public bool AreMixed(params IReadOnlyList<SqlExpression> values) =>
        values.Any(IsConverted) && values.Any(value => !AreSame(value.TypeMapping, values[0].TypeMapping));

    public SqlExpression ToPlain(SqlExpression value) =>
        IsConverted(value) ? Change(value, PlainOf(value.Type), check: null) : value;

    /// <summary>
    /// Protects a cast of a converted value to its stored form. Entity Framework drops a cast to the type that a column
    /// has, and the value would then count as converted again. SQLite ignores the further word in the type's name.
    /// </summary>
    public SqlExpression KeepCast(SqlUnaryExpression cast) =>
        cast is { OperatorType: ExpressionType.Convert, Operand.TypeMapping: { Converter: not null } stored }
        && IsScalar(cast.Type) && (cast.TypeMapping ?? PlainOf(cast.Type)) is var plain
        && plain.StoreType == stored.StoreType
            ? sql.Convert(cast.Operand, cast.Type, plain.WithStoreTypeAndSize($"PLAIN {plain.StoreType}", size: null))
            : cast;

    /// <summary>Gives a value the form of another column.</summary>
    /// <param name="value">A scalar.</param>
    /// <param name="form">The mapping of that column.</param>
    /// <param name="isOnlyCompared">
    /// What happens if the form cannot hold the value. True makes it equal to nothing, and false fails the query.
    /// </param>
    public SqlExpression ToForm(SqlExpression value, RelationalTypeMapping form, bool isOnlyCompared) =>
        Change(value, form, form.Converter is null ? null : isOnlyCompared ? nameof(Match) : nameof(Require));

    /// <summary>Returns the SQL that leaves an operation to <see cref="DotNetFunction"/>.</summary>
    /// <param name="node">The operation.</param>
    /// <param name="member">What it calls, if anything.</param>
    /// <param name="operands">Their types in C#, and their SQL with its mapping.</param>
    /// <param name="form">The mapping of the result.</param>
    /// <param name="rebuild">Returns the operation on other operands.</param>
    public SqlExpression Call(
        Expression node,
        MemberInfo? member,
        List<(Type Type, SqlExpression Sql)> operands,
        RelationalTypeMapping form,
        Func<Expression[], Expression> rebuild)
    {
        var readers = operands.Select(static one => (one.Type, ReaderOf(one.Type, one.Sql))).ToArray();
        var number = DotNetFunction.Register(node, member, readers, form.Converter, rebuild);

        // Strings cross as bytes, because a text would end at its first U+0000.
        List<SqlExpression> all =
        [
            sql.Constant(number, PlainOf(typeof(long))),
            .. operands.Select(one => one.Type == typeof(string)
                ? sql.Convert(one.Sql, typeof(byte[]), PlainOf(typeof(byte[])))
                : one.Sql),
        ];
        var (type, isNullable) = (DotNetFunction.Underlying(form.ClrType), node.Type != typeof(bool));

        // A cast to a column's own type, such as "jsonb", might make a number of the text. And Entity Framework would
        // drop the cast if the function's result had the type TEXT.
        return type == typeof(string) && form.Converter is null
            ? sql.Convert(Function(StoredAs("BLOB")), type, StoredAs("TEXT"))
            : Function(form);

        RelationalTypeMapping StoredAs(string storeType) => form.WithStoreTypeAndSize(storeType, size: null);

        SqlExpression Function(RelationalTypeMapping result) =>
            sql.Function(DotNetFunction.Name, all, isNullable, all.Select(static _ => false), type, result);
    }

    /// <summary><c>EF.Property</c> may ask for a converted column as it is stored.</summary>
    private static ValueConverter? ReaderOf(Type type, SqlExpression value) =>
        value.TypeMapping!.Converter is { } converter && DotNetFunction.Underlying(type) is var wanted
        && (wanted == DotNetFunction.Underlying(converter.ModelClrType) || wanted != converter.ProviderClrType)
            ? converter
            : null;

    private static bool Fits(ValueConverter form, object? value)
    {
        try
        {
            return value is null || value.Equals(form.ConvertFromProvider(form.ConvertToProvider(value)));
        }
        catch (Exception refusal) when (refusal is OverflowException or ArgumentException or FormatException)
        {
            return false;
        }
    }

    private static object? Match(ValueConverter form, object? value) =>
        Fits(form, value) ? value : DotNetFunction.Unequal;

    private static object? Require(ValueConverter form, object? value) => Fits(form, value) ? value
        : throw new InvalidOperationException(
            $"The query joins the value {value} to a set of another column, whose converter would change it. " +
            "Swap the two sets, or combine them after ToList().");

    private SqlExpression Change(SqlExpression value, RelationalTypeMapping form, string? check)
    {
        var method = check is null
            ? null
            : typeof(StoredForms).GetMethod(check, BindingFlags.Static | BindingFlags.NonPublic);
        return Call(Expression.Default(typeof(object)), method, [(value.Type, value)], form, Rebuild);

        Expression Rebuild(Expression[] values) => method is null ? values[0] : Expression.Call(
            method,
            Expression.Constant(form.Converter, typeof(ValueConverter)),
            Expression.Convert(values[0], typeof(object)));
    }
}
