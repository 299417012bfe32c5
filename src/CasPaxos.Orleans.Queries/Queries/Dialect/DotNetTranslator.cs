using System.Linq.Expressions;
using System.Reflection;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>
/// Leaves the methods, members and operators of texts, numbers and times to <see cref="DotNetFunction"/>. SQLite's
/// counterparts differ: they know only the case of ASCII, round in another way, and let 31 January plus a month be in
/// March. Comparisons stay in SQL, where they can use an index.
/// </summary>
internal sealed class DotNetTranslator(
    RelationalSqlTranslatingExpressionVisitorDependencies dependencies,
    QueryCompilationContext context,
    QueryableMethodTranslatingExpressionVisitor subqueries)
    : RelationalSqlTranslatingExpressionVisitor(dependencies, context, subqueries)
{
    private static readonly HashSet<Type> Structures =
    [
        typeof(string), typeof(decimal), typeof(Guid), typeof(DateTime), typeof(DateTimeOffset), typeof(TimeSpan),
        typeof(DateOnly), typeof(TimeOnly),
    ];

    private ISqlExpressionFactory Sql => Dependencies.SqlExpressionFactory;

    public override SqlExpression GenerateGreatest(IReadOnlyList<SqlExpression> expressions, Type resultType) =>
        CallSqlite("max", expressions, resultType);

    public override SqlExpression GenerateLeast(IReadOnlyList<SqlExpression> expressions, Type resultType) =>
        CallSqlite("min", expressions, resultType);

    protected override Expression VisitMethodCall(MethodCallExpression methodCallExpression)
    {
        var call = methodCallExpression;
        Expression[] operands = call.Object is null ? [.. call.Arguments] : [call.Object, .. call.Arguments];
        if (call.Method.Name == nameof(Equals) && operands is [var left, var right] && AreOwned(left, right))
        {
            return RefuseOwned();
        }

        var isInSql = (call.Method.Name, operands.Length) is (_, 0) or (nameof(string.IsNullOrEmpty), _)
            or (nameof(Equals) or nameof(string.Compare) or nameof(string.CompareTo) or nameof(string.Contains), 2);
        var isKnown = IsOfScalars(call.Method) || call is { Method.Name: nameof(ToString), Object: not null };
        return (isKnown && !isInSql ? CallDotNet(call, call.Method, operands, Rebuild) : null)
            ?? base.VisitMethodCall(call);

        Expression Rebuild(Expression[] values) =>
            call.Object is null ? call.Update(null, values) : call.Update(values[0], values[1..]);
    }

    protected override Expression VisitMember(MemberExpression memberExpression)
    {
        var access = memberExpression;
        Expression[] operands = access.Expression is null ? [] : [access.Expression];
        return (IsOfScalars(access.Member)
            ? CallDotNet(access, access.Member, operands, values => access.Update(values.FirstOrDefault()))
            : null) ?? base.VisitMember(access);
    }

    protected override Expression VisitBinary(BinaryExpression binaryExpression)
    {
        var binary = binaryExpression;
        if (binary.NodeType is ExpressionType.Equal or ExpressionType.NotEqual && AreOwned(binary.Left, binary.Right))
        {
            return RefuseOwned();
        }

        var type = DotNetFunction.Underlying(binary.Left.Type);
        var isInSql = binary.NodeType switch
        {
            // C# makes numbers of both characters. Entity Framework drops that step, and SQLite has them as texts.
            _ when IsCode(binary.Left) || IsCode(binary.Right) => binary.Type == typeof(bool)
                && IsCode(binary.Left) && (IsCode(binary.Right) || binary.Right is ConstantExpression),
            ExpressionType.Equal or ExpressionType.NotEqual or ExpressionType.Coalesce => true,
            ExpressionType.LessThan or ExpressionType.LessThanOrEqual or ExpressionType.GreaterThan
                or ExpressionType.GreaterThanOrEqual => type != typeof(ulong),
            ExpressionType.ExclusiveOr or ExpressionType.LeftShift or ExpressionType.RightShift => false,
            ExpressionType.Divide or ExpressionType.Modulo when type == typeof(double) => false,
            _ when binary.Type == typeof(string) => type == typeof(string) && binary.Right.Type == typeof(string),
            _ => IsKnownToSqlite(type),
        };
        return (isInSql ? null : CallDotNet(binary, binary.Method, [binary.Left, binary.Right], Rebuild))
            ?? base.VisitBinary(binary);

        Expression Rebuild(Expression[] values) => binary.Update(values[0], conversion: null, values[1]);
    }

    protected override Expression VisitUnary(UnaryExpression unaryExpression)
    {
        var unary = unaryExpression;
        var (from, to) = (DotNetFunction.Underlying(unary.Operand.Type), DotNetFunction.Underlying(unary.Type));
        if (unary.NodeType == ExpressionType.ArrayLength && from == typeof(byte[]))
        {
            return Visit(unary.Operand) is SqlExpression bytes
                ? Sql.Function("length", [bytes], nullable: true, argumentsPropagateNullability: [true], typeof(int))
                : QueryCompilationContext.NotTranslatedExpression;
        }

        var isInSql = (IsKnownToSqlite(from) && IsKnownToSqlite(to) && !IsCode(unary) && !IsNarrow(to)) || from.IsEnum
            || (from == to && unary.NodeType is ExpressionType.Convert or ExpressionType.ConvertChecked)
            || (from, to) == (typeof(float), typeof(double));
        return (isInSql ? null : CallDotNet(unary, unary.Method, [unary.Operand], values => unary.Update(values[0])))
            ?? base.VisitUnary(unary);
    }

    private static bool IsScalar(Type type) => DotNetFunction.Underlying(type) is var plain
        && (plain.IsEnum || Structures.Contains(plain)
            || (plain.IsPrimitive && plain != typeof(nint) && plain != typeof(nuint)));

    private static bool IsKnownToSqlite(Type type) =>
        !Structures.Contains(type) && type != typeof(float) && type != typeof(ulong);

    private static bool IsCode(Expression value) =>
        value is UnaryExpression { NodeType: ExpressionType.Convert or ExpressionType.ConvertChecked } cast
        && DotNetFunction.Underlying(cast.Operand.Type) == typeof(char)
        && DotNetFunction.Underlying(cast.Type) is { IsPrimitive: true } number && number != typeof(char);

    /// <summary>A cast in SQLite would keep all 64 bits, or make the digits of a number for a character.</summary>
    private static bool IsNarrow(Type type) =>
        !type.IsEnum && Type.GetTypeCode(type) is >= TypeCode.Char and <= TypeCode.UInt16;

    private static bool IsOfScalars(MemberInfo member) => member.DeclaringType is { IsGenericType: false } type
        && (IsScalar(type) || type == typeof(Math) || type == typeof(MathF) || type == typeof(Convert));

    private static Expression Unbox(Expression value) =>
        value is UnaryExpression { NodeType: ExpressionType.Convert } box && box.Type == typeof(object)
            ? box.Operand
            : value;

    /// <summary>Entity Framework compares these by their owners, so it finds none equal, and none different.</summary>
    private bool AreOwned(params Expression[] operands) => operands.Select(Unbox).All(value =>
        value is not (ConstantExpression or QueryParameterExpression) && !IsScalar(value.Type)
        && Dependencies.Model.FindEntityTypes(value.Type).Any(static entity => entity.IsOwned()));

    private Expression RefuseOwned()
    {
        AddTranslationErrorDetails("Owned objects cannot be compared as a whole. Compare their members.");
        return QueryCompilationContext.NotTranslatedExpression;
    }

    private SqlExpression CallSqlite(string name, IReadOnlyList<SqlExpression> arguments, Type result)
    {
        var mapping = Microsoft.EntityFrameworkCore.Query.ExpressionExtensions.InferTypeMapping(arguments);
        return Sql.Function(
            name,
            arguments.Select(argument => Sql.ApplyTypeMapping(argument, mapping)),
            nullable: true,
            argumentsPropagateNullability: arguments.Select(static _ => true),
            result,
            mapping);
    }

    /// <returns>Null if an operand or the result is no value that SQLite can hold.</returns>
    private Expression? CallDotNet(
        Expression node, MemberInfo? member, Expression[] operands, Func<Expression[], Expression> rebuild)
    {
        var values = Array.ConvertAll(operands, Unbox);
        if (!IsScalar(node.Type) || !Array.TrueForAll(values, static value => IsScalar(value.Type)))
        {
            return null;
        }

        var arguments = values.Select(value => Sql.ApplyDefaultTypeMapping(Visit(value) as SqlExpression))
            .TakeWhile(static argument => argument?.TypeMapping is not null).Cast<SqlExpression>().ToList();
        if (arguments.Count < values.Length)
        {
            return QueryCompilationContext.NotTranslatedExpression;
        }

        // The result is likely to be compared with its source, so it gets the same conversion.
        var type = DotNetFunction.Underlying(node.Type);
        var mapping = arguments.Select(static one => one.TypeMapping).FirstOrDefault(one => one!.ClrType == type)
            ?? Dependencies.TypeMappingSource.FindMapping(type, Dependencies.Model)!;
        var number = DotNetFunction.Register(
            node,
            member,
            [.. values.Zip(arguments, static (value, argument) => (value.Type, argument.TypeMapping!.Converter))],
            mapping.Converter,
            typed => rebuild([.. typed.Zip(operands, static (value, operand) =>
                value.Type == operand.Type ? value : Expression.Convert(value, operand.Type))]));

        // Strings cross as bytes, because a text would end at its first U+0000.
        List<SqlExpression> all =
        [
            Sql.Constant(number),
            .. arguments.Select(one => one.Type == typeof(string) ? Sql.Convert(one, typeof(byte[])) : one),
        ];
        var isNullable = node.Type != typeof(bool);
        var result = Sql.Function(DotNetFunction.Name, all, isNullable, all.Select(static _ => false), type, mapping);
        return type == typeof(string) && mapping.Converter is null ? Sql.Convert(result, type, mapping) : result;
    }

    internal sealed class Factory(RelationalSqlTranslatingExpressionVisitorDependencies dependencies)
        : IRelationalSqlTranslatingExpressionVisitorFactory
    {
        public RelationalSqlTranslatingExpressionVisitor Create(
            QueryCompilationContext queryCompilationContext,
            QueryableMethodTranslatingExpressionVisitor queryableMethodTranslatingExpressionVisitor) =>
            new DotNetTranslator(dependencies, queryCompilationContext, queryableMethodTranslatingExpressionVisitor);
    }
}
