// SPDX-License-Identifier: Apache-2.0

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Parameter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.JSON;
import org.openapitools.client.api.DefaultApi;
import org.openapitools.client.model.Problem;

/** Makes calls with the generated client for Java. main.mjs has the protocol. */
public final class Driver {
    public static void main(String[] args) throws Exception {
        ApiClient client = new ApiClient();
        client.setBasePath(System.getenv("CONSOLE_URL"));
        client.setBearerToken(System.getenv("CONSOLE_TOKEN"));
        client.setReadTimeout(0);
        DefaultApi api = new DefaultApi(client);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println(make(api, JsonParser.parseString(line).getAsJsonObject()));
        }
    }

    private static String identifier(String name) {
        return name.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]", "");
    }

    private static JsonObject make(DefaultApi api, JsonObject call) throws Exception {
        String operation = identifier(call.get("operation").getAsString());
        Method method = Arrays.stream(DefaultApi.class.getMethods())
                .filter(one -> identifier(one.getName()).equals(operation))
                .findFirst()
                .orElseThrow();
        Map<String, JsonElement> values = new HashMap<>();
        call.getAsJsonObject("parameters").asMap().forEach((name, value) -> values.put(identifier(name), value));
        List<Object> arguments = new ArrayList<>();
        for (Parameter parameter : method.getParameters()) {
            JsonElement value = values.getOrDefault(identifier(parameter.getName()), call.get("body"));
            arguments.add(JSON.getGson().fromJson(value, parameter.getParameterizedType()));
        }
        try {
            return answer(200, method.invoke(api, arguments.toArray()));
        } catch (InvocationTargetException error) {
            if (error.getCause() instanceof ApiException problem && problem.getCode() >= 400) {
                return answer(problem.getCode(), Problem.fromJson(problem.getResponseBody()));
            }
            throw error;
        }
    }

    private static JsonObject answer(int status, Object value) {
        JsonObject answer = new JsonObject();
        answer.addProperty("status", status);
        answer.add("value", JSON.getGson().toJsonTree(value));
        return answer;
    }
}
