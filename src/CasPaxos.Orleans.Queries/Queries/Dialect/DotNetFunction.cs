using System.Collections.Concurrent;
using System.Globalization;
using System.Linq.Expressions;
using System.Reflection;
using System.Text;
using CasPaxos.Orleans.Storage;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>
/// One method, member or operator of .NET, which a query calls as <c>dotnet(NUMBER, OPERAND…)</c>. It runs on the
/// thread of the query, and so in its culture. Microsoft.Data.Sqlite turns its exceptions into errors of the query.
/// </summary>
internal sealed class DotNetFunction
{
    public const string Name = "dotnet";

    /// <summary>A result that is not converted, and so equals no stored value.</summary>
    public static readonly byte[] Unequal = Guid.NewGuid().ToByteArray();

    private static readonly ConcurrentDictionary<long, DotNetFunction> Functions = [];
    private static readonly ConcurrentDictionary<object?[], long> Numbers = new(EqualityComparer<object?[]>.Create(
        static (left, right) => left!.SequenceEqual(right!), static key => HashCode.Combine(key[0], key[1], key[2])));

    private static long _lastNumber;

    private readonly (Type Type, ValueConverter? Converter)[] _operands;
    private readonly ValueConverter? _result;
    private readonly Func<object?[], object?> _run;
    private readonly bool _hasInstance;

    /// <summary>Null, except that a condition is false, as everywhere in Entity Framework.</summary>
    private readonly object? _noResult;

    private DotNetFunction(
        Expression node,
        (Type, ValueConverter?)[] operands,
        ValueConverter? result,
        Func<Expression[], Expression> build)
    {
        (_operands, _result) = (operands, result);
        _hasInstance = node is MemberExpression or MethodCallExpression { Object: not null };
        _noResult = node.Type == typeof(bool) ? false : null;
        var values = Expression.Parameter(typeof(object[]));
        var body = build([.. _operands.Select(
            (one, index) => Expression.Convert(Expression.ArrayIndex(values, Expression.Constant(index)), one.Type))]);
        _run = node is MethodCallExpression { Method.Name: nameof(string.Substring) }
            ? Substring
            : Expression.Lambda<Func<object?[], object?>>(Expression.Convert(body, typeof(object)), values).Compile();
    }

    public static Type Underlying(Type type) => Nullable.GetUnderlyingType(type) ?? type;

    public static void AddTo(SqliteConnection connection) => connection.CreateFunction(
        Name, static (object?[] values) => Functions[(long)values[0]!].Call(values[1..]), isDeterministic: true);

    /// <summary>Returns the number of an operation. All queries share it, so their count is bounded.</summary>
    /// <param name="node">The operation.</param>
    /// <param name="member">What it calls, if anything.</param>
    /// <param name="operands">Their types, and how they are stored.</param>
    /// <param name="result">How the result is stored.</param>
    /// <param name="build">Returns the operation on other operands.</param>
    public static long Register(
        Expression node,
        MemberInfo? member,
        (Type, ValueConverter?)[] operands,
        ValueConverter? result,
        Func<Expression[], Expression> build) =>
        Numbers.GetOrAdd([node.NodeType, node.Type, member, result, .. operands.Cast<object>()], _ =>
        {
            var number = Interlocked.Increment(ref _lastNumber);
            Functions[number] = new(node, operands, result, build);
            return number;
        });

    /// <summary>As in SQL, a range may reach beyond the end.</summary>
    private static string Substring(object?[] values)
    {
        var text = (string)values[0]!;
        var start = Math.Min((int)values[1]!, text.Length);
        var left = text.Length - start;
        return text.Substring(start, values is [_, _, int length] ? Math.Min(length, left) : left);
    }

    private static object? Read(object stored, Type type, ValueConverter? converter)
    {
        if (converter is not null)
        {
            return converter.ConvertFromProvider(Read(stored, Underlying(converter.ProviderClrType), null)) is { } value
                ? Read(value, type, null)
                : null;
        }

        var culture = CultureInfo.InvariantCulture;
        return stored switch
        {
            _ when stored.GetType() == type => stored,
            byte[] bytes => Read(Encoding.UTF8.GetString(bytes), type, null),
            "" when type == typeof(char) => '\0',
            string text when type == typeof(decimal) => decimal.Parse(text, NumberStyles.Float, culture),
            double number when type == typeof(decimal) => Decimals.Round(number),
            string text when type == typeof(Guid) => Guid.Parse(text),
            string text when type == typeof(DateOnly) => DateOnly.Parse(text, culture),
            long bits when type == typeof(ulong) => (ulong)bits,
            _ when type.IsEnum => Enum.ToObject(type, stored),
            _ => Convert.ChangeType(stored, type, culture),
        };
    }

    private object? Call(object?[] values)
    {
        var result = Run(values) ?? _noResult;
        return result switch
        {
            null or double.NaN or float.NaN => null,
            _ when result == Unequal => result,
            _ when _result is not null => _result.ConvertToProvider(result),
            string text when text.Contains('\0', StringComparison.Ordinal) => Encoding.UTF8.GetBytes(text),
            _ => result,
        };
    }

    /// <summary>
    /// Returns null where C# would throw for this row. SQLite may evaluate a call before the condition that guards it.
    /// </summary>
    private object? Run(object?[] values)
    {
        for (var i = 0; i < values.Length; i++)
        {
            var (type, converter) = _operands[i];
            values[i] = values[i] is { } stored and not DBNull ? Read(stored, Underlying(type), converter) : null;
            if (values[i] is null && (type.IsValueType ? Underlying(type) == type : i == 0 && _hasInstance))
            {
                return null;
            }
        }

        try
        {
            return _run(values);
        }
        catch (Exception failure) when (failure is ArgumentNullException or ArgumentOutOfRangeException
            or IndexOutOfRangeException or DivideByZeroException)
        {
            return null;
        }
    }
}
