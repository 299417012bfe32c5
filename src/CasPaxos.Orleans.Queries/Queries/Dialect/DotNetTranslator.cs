using System.Linq.Expressions;
using System.Reflection;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;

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
    private readonly StoredForms _forms = new(dependencies.SqlExpressionFactory, dependencies.TypeMappingSource);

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

        if (TranslateSpecially(call) is { } special)
        {
            return special;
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
        return (isInSql ? null : InDotNet()) ?? base.VisitBinary(binary) switch
        {
            SqlFunctionExpression { Name: "COALESCE", Arguments: [var left, var right] }
                when _forms.AreMixed(left, right) || (type == typeof(bool) && _forms.IsConverted(left)) =>
                Sql.Coalesce(_forms.ToPlain(left), _forms.ToPlain(right)),
            SqlBinaryExpression { OperatorType: ExpressionType.AndAlso or ExpressionType.OrElse } logic =>
                logic.Update(AsCondition(logic.Left, binary.Type), AsCondition(logic.Right, binary.Type)),
            SqlBinaryExpression math when math.Type != typeof(bool) && (IsCoded(math.Left) || IsCoded(math.Right)) =>
                InDotNet(binary.Method?.DeclaringType) ?? math,
            var other => other,
        };

        Expression? InDotNet(Type? own = null) => CallDotNet(
            binary,
            binary.Method,
            [binary.Left, binary.Right],
            values => binary.Update(values[0], conversion: null, values[1]),
            own);
    }

    protected override Expression VisitConditional(ConditionalExpression conditionalExpression)
    {
        var translated = base.VisitConditional(conditionalExpression);
        return translated is CaseExpression { WhenClauses: var clauses, ElseResult: var otherwise } choice
            && _forms.AreMixed([.. clauses.Select(static one => one.Result).Append(otherwise).OfType<SqlExpression>()])
            ? choice.Update(
                choice.Operand,
                [.. clauses.Select(one => new CaseWhenClause(one.Test, _forms.ToPlain(one.Result)))],
                otherwise is null ? null : _forms.ToPlain(otherwise))
            : translated;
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

        if (from == typeof(object) && DotNetFunction.Underlying(Unbox(unary.Operand).Type) != to)
        {
            return CastStoredForm(unary);
        }

        var isInSql = (IsKnownToSqlite(from) && IsKnownToSqlite(to) && !IsCode(unary) && !IsNarrow(to)) || from.IsEnum
            || (from == to && unary.NodeType is ExpressionType.Convert or ExpressionType.ConvertChecked)
            || (from, to) == (typeof(float), typeof(double));
        return (isInSql ? null : InDotNet()) ?? base.VisitUnary(unary) switch
        {
            SqlUnaryExpression { OperatorType: ExpressionType.Not, Operand: var flag }
                when to == typeof(bool) && _forms.IsConverted(flag) => Sql.Not(AsCondition(flag, unary.Type)),
            SqlUnaryExpression math when math.Type != typeof(bool) && to != typeof(object)
                && IsCoded(math.Operand) && !IsStoredAsResult(math) =>
                InDotNet(unary.Method?.DeclaringType) ?? math,

            // Otherwise the cast would be taken to have the form of whatever it is compared with.
            SqlUnaryExpression { Operand: not (SqlParameterExpression or SqlConstantExpression) } cast
                when cast.OperatorType == ExpressionType.Convert && IsScalar(from) && IsScalar(to) =>
                Sql.ApplyTypeMapping(cast, _forms.PlainOf(to)),
            var other => other,
        };

        Expression? InDotNet(Type? own = null) =>
            CallDotNet(unary, unary.Method, [unary.Operand], values => unary.Update(values[0]), own);

        // A wrapper such as Email is cast to the string that its column holds, and so keeps its collation.
        bool IsStoredAsResult(SqlUnaryExpression cast) => !IsScalar(from) && cast.OperatorType == ExpressionType.Convert
            && (!IsScalar(to) || cast.Operand.TypeMapping!.Converter!.ProviderClrType == to);
    }

    private static bool IsScalar(Type type) => StoredForms.IsScalar(type);

    private static bool IsKnownToSqlite(Type type) =>
        !StoredForms.IsStructure(type) && type != typeof(float) && type != typeof(ulong);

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

    /// <summary>True if SQLite cannot compute with a value, because only its converter knows what it means.</summary>
    private bool IsCoded(SqlExpression value) =>
        IsScalar(value.Type) ? _forms.IsConverted(value) : value.TypeMapping?.Converter is not null;

    /// <summary>Entity Framework reads a flag such as 'Y' as true only in filters, and not in results.</summary>
    private SqlExpression AsCondition(SqlExpression flag, Type type) =>
        type == typeof(bool) && _forms.IsConverted(flag) ? Sql.Equal(flag, Sql.Constant(true)) : _forms.ToPlain(flag);

    /// <summary>Returns null unless the declaration of a column changes how a method is translated.</summary>
    private Expression? TranslateSpecially(MethodCallExpression call) => call switch
    {
        { Method.Name: nameof(string.StartsWith) or nameof(string.EndsWith), Object: { } text, Arguments: [var part] }
            when text.Type == typeof(string) && Visit(text) is SqlExpression whole
            && Visit(part) is SqlExpression affix =>
            new CollatedTexts(Sql, _forms).Match(whole, affix, isStart: call.Method.Name == nameof(string.StartsWith)),
        { Method.Name: nameof(Enum.HasFlag), Object: { } flags }
            when Visit(flags) is SqlExpression stored && _forms.IsConverted(stored) =>
            base.VisitMethodCall(call.Update(_forms.ToPlain(stored), call.Arguments)),
        _ => null,
    };

    /// <summary>A cast through <c>object</c> is Entity Framework's way to ask for a column as it is stored.</summary>
    private Expression CastStoredForm(UnaryExpression cast) => base.VisitUnary(cast) switch
    {
        SqlUnaryExpression { Operand: var time } text when text.Type == typeof(string)
            && ViewTypeMappings.CollationOf(time.TypeMapping) == Collations.Time =>
            Sql.Function("rtrim", [time], nullable: true, argumentsPropagateNullability: [true], typeof(string)),
        SqlUnaryExpression stored => _forms.KeepCast(stored),
        var other => other,
    };

    private SqlExpression CallSqlite(string name, IReadOnlyList<SqlExpression> arguments, Type result)
    {
        arguments = [.. arguments.Select(_forms.ToPlain)];
        var mapping = Microsoft.EntityFrameworkCore.Query.ExpressionExtensions.InferTypeMapping(arguments);
        return Sql.Function(
            name,
            arguments.Select(argument => Sql.ApplyTypeMapping(argument, mapping)),
            nullable: true,
            argumentsPropagateNullability: arguments.Select(static _ => true),
            result,
            mapping);
    }

    /// <param name="node">The operation.</param>
    /// <param name="member">What it calls, if anything.</param>
    /// <param name="operands">Its operands.</param>
    /// <param name="rebuild">Returns the operation on other operands.</param>
    /// <param name="own">A type of the application, such as Money, whose values have the form of their column.</param>
    /// <returns>Null if an operand or the result is no value that SQLite can hold.</returns>
    private Expression? CallDotNet(
        Expression node,
        MemberInfo? member,
        Expression[] operands,
        Func<Expression[], Expression> rebuild,
        Type? own = null)
    {
        var values = Array.ConvertAll(operands, Unbox);
        if (!values.Append(node).All(value => IsScalar(value.Type) || DotNetFunction.Underlying(value.Type) == own))
        {
            return null;
        }

        var visited = values.Select(Visit).OfType<SqlExpression>().ToList();
        var arguments = visited.ConvertAll(value => Sql.ApplyTypeMapping(
            value, IsScalar(value.Type) ? _forms.PlainOf(value.Type) : FormOf(value.Type)));
        if (arguments.Count < values.Length || arguments.Exists(static one => one.TypeMapping is null)
            || FormOf(DotNetFunction.Underlying(node.Type)) is not { } form)
        {
            return QueryCompilationContext.NotTranslatedExpression;
        }

        return _forms.Call(
            node,
            member,
            [.. values.Zip(arguments, static (value, argument) => (value.Type, argument))],
            form,
            typed => rebuild([.. typed.Zip(operands, static (value, operand) =>
                value.Type == operand.Type ? value : Expression.Convert(value, operand.Type))]));

        // A result is likely to be compared with its source, so it keeps that column's type and collation.
        RelationalTypeMapping? FormOf(Type type) =>
            visited.Find(one => one.Type == type && one.TypeMapping?.ClrType is { } stored
                && DotNetFunction.Underlying(stored) == type && !_forms.IsConverted(one))?.TypeMapping
            ?? (IsScalar(type) ? _forms.PlainOf(type) : null);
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
